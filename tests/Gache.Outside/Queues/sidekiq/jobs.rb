# Sidekiq's part of the trial: `sidekiq -r` runs the workers, and `ruby` the producer. ../DESIGN.md describes what the test expects.
require "set"
require "sidekiq"

Redis.silence_deprecations = true # Debian pairs this Sidekiq with a later client

JOURNAL = File.open("journal", "a").tap { |file| file.sync = true }

def note(event, number)
  JOURNAL.write("#{event} #{number} #{(Time.now.to_f * 1000).to_i}\n")
end

def redis_options
  addresses = ENV.fetch("ADDRESSES").split(",")
  login = ENV.fetch("PASSWORD").empty? ? {} : {password: ENV.fetch("PASSWORD")}
  return {url: "redis://#{addresses[0]}", network_timeout: ENV.fetch("TIMEOUT", 5).to_i, **login} if addresses.size == 1

  sentinels = addresses.map { |address| address.split(":") }.map { |host, port| {host: host, port: port.to_i, **login} }
  {url: "redis://queues", sentinels: sentinels, role: :master, network_timeout: 1, **login}
end

Sidekiq.configure_client { |config| config.redis = redis_options }
Sidekiq.configure_server do |config|
  config.redis = redis_options
  config.options[:poll_interval_average] = 1
  config.logger.level = Logger::ERROR
  config.error_handlers.replace([->(error, _) { warn error.inspect unless error.message == "the first attempt fails" }])
end

class TrialJob
  include Sidekiq::Worker

  # Sidekiq adds up to nine seconds.
  sidekiq_retry_in { 1 }

  # Sidekiq does not tell a job which attempt this is.
  FAILED = Set.new

  def perform(number)
    if number % 10 == 3 && FAILED.add?(number)
      note("failed", number)
      raise RuntimeError, "the first attempt fails", []
    end
    note("done", number)
  end
end

def produce
  (0..).each do |number|
    break if File.exist?("finish")

    begin
      note("sent", number)
      number % 10 == 7 ? TrialJob.perform_in(1, number) : TrialJob.perform_async(number)
      note("acknowledged", number)
    rescue => error
      warn "job #{number}: #{error.inspect}"
    end
    sleep(ENV.fetch("PAUSE_MS").to_f / 1000)
    sleep(0.01) while File.exist?("wait")
  end
  note("finished", 0)
end

produce unless Sidekiq.server?
