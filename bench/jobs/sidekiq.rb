# Enqueues jobs from 10 threads, does them in 25, and prints the jobs a second from the first enqueue to the last completion.
# Usage: ruby sidekiq.rb PORT PASSWORD JOBS. It needs Sidekiq 6, which Debian 12 has.
require "sidekiq/cli"
require "sidekiq/launcher"

Redis.silence_deprecations = true # Debian pairs this Sidekiq with a later client
$stdout.sync = true

PRODUCERS = 10
JOBS = Integer(ARGV.fetch(2))
DONE = Queue.new

class EmptyJob
  include Sidekiq::Worker

  def perform(number) = DONE << number
end

Sidekiq.logger.level = Logger::ERROR
Sidekiq.options.merge!(concurrency: 25, queues: ["default"])
Sidekiq.redis = {url: "redis://:#{ARGV.fetch(1)}@127.0.0.1:#{ARGV.fetch(0)}", size: 40}
Sidekiq::Launcher.new(Sidekiq.options).run

began = Time.now
PRODUCERS.times { |first| Thread.new { first.step(JOBS - 1, PRODUCERS) { |number| EmptyJob.perform_async(number) } } }
abort "a job was done twice" unless Array.new(JOBS) { DONE.pop }.uniq.size == JOBS
puts (JOBS / (Time.now - began)).round
exit!(0)
