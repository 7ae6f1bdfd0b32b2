# Does the same as writer.py, with redis-rb.
require "redis"

JOURNAL = File.open("journal", "a").tap { |file| file.sync = true }

def note(event, number)
  JOURNAL.write("#{event} #{number} #{(Time.now.to_f * 1000).to_i}\n")
end

password = ENV.fetch("PASSWORD")
addresses = ENV.fetch("ADDRESSES").split(",").map { |address| address.split(":") }
  .map { |host, port| {host: host, port: port.to_i, password: password} }
sentinel = {url: "redis://queues", sentinels: addresses, password: password, timeout: ENV.fetch("TIMEOUT").to_i}
client = Redis.new(addresses.size == 1 ? addresses[0] : sentinel)

(0..).each do |number|
  break if File.exist?("finish")

  begin
    note("sent", number)
    client.sadd(ARGV[0], [number])
    note("acknowledged", number)
    note("done", number)
  rescue => error
    warn "write #{number}: #{error.inspect}"
  end
  sleep(ENV.fetch("PAUSE_MS").to_f / 1000)
end
note("finished", 0)
