# Sidekiq's part of the backlog trial: `sidekiq -r` runs the workers, and `ruby backlog.rb STEP` one step. See ../DESIGN.md.
require "sidekiq"
require "sidekiq/api"
require "sidekiq/scheduled"

Redis.silence_deprecations = true # Debian pairs this Sidekiq with a later client
$stdout.sync = true

JOBS = Integer(ENV.fetch("JOBS"))
PAYLOAD = "x" * Integer(ENV.fetch("PAYLOAD_BYTES"))
POLLERS = 16
JOURNAL = File.open("journal", "a").tap { |file| file.sync = true }

Sidekiq.redis = {url: ENV.fetch("URL"), size: 40, network_timeout: 60} # a busy machine may pause a node
Sidekiq.configure_server do |config|
  config.options[:concurrency] = 25
  config.options[:timeout] = 1 # then a stopping process puts its jobs back
  config.logger.level = Logger::WARN

  # The pool may put the jobs back through a connection that has popped none, such as the heartbeat's. This makes it certain.
  config.on(:shutdown) { Sidekiq.redis(&:close) }

  # Sidekiq only warns when it cannot put its jobs back, and exits with 0.
  config.logger.formatter = ->(_, _, _, text) { text.to_s.start_with?("Failed to requeue") ? abort(text) : "#{text.to_s[0, 200]}\n" }
  config.error_handlers.replace([->(error, _) { warn error.inspect unless error.message == "not repaired yet" }])
end

class BacklogJob
  include Sidekiq::Worker

  sidekiq_retry_in { 86_400 }

  def perform(number, payload)
    raise "job #{number} is damaged" unless payload == PAYLOAD

    if File.exist?("hold")
      JOURNAL.write("held #{number} 0\n")
      sleep
    end
    fails = number % 10 == 3 && !File.exist?("repaired")
    JOURNAL.write("#{fails ? "failed" : "done"} #{number} #{(Time.now.to_f * 1000).to_i}\n")
    raise RuntimeError, "not repaired yet", [] if fails
  end
end

def expect_scheduled(count)
  found = Sidekiq::ScheduledSet.new.size
  raise "#{found} jobs are scheduled, not #{count}" unless found == count
end

def schedule(numbers, due)
  numbers.each_slice(1000) do |slice|
    Sidekiq::Client.push_bulk("class" => BacklogJob, "args" => slice.map { |number| [number, PAYLOAD] }, "at" => due.to_f)
  end
end

case Sidekiq.server? || ARGV.fetch(0)
when "pause"
  sleep(0.1) until Sidekiq::ProcessSet.new.any?
  Sidekiq::ProcessSet.new.each(&:quiet!)
  sleep(0.1) until Sidekiq::ProcessSet.new.all?(&:stopping?)
when "fill"
  due = Time.now + 1
  schedule(0...JOBS / 2, due)
  puts "kill the leader"
  schedule(JOBS / 2...JOBS, due)
  expect_scheduled(JOBS)
when "resume"
  # Each process of Sidekiq has one poller, which moves one job at a time. These stand for more processes.
  Array.new(POLLERS) { Thread.new { Sidekiq::Scheduled::Enq.new.enqueue_jobs } }.each(&:join) while Sidekiq::ScheduledSet.new.size > 0
when "retry"
  sleep(0.1) until Sidekiq::RetrySet.new.size >= JOBS / 10
  File.write("repaired", "")
  Sidekiq::RetrySet.new.retry_all
when "clean"
  schedule(JOBS...2 * JOBS, Time.now + 86_400)
  expect_scheduled(JOBS)
  puts "kill the leader"
  Sidekiq::ScheduledSet.new.clear
  expect_scheduled(0)
end
