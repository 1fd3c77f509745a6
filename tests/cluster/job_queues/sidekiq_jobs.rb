# Runs a producer or a worker of Sidekiq. README.md describes the arguments.
#
#   ruby sidekiq_jobs.rb sidekiq|sidekiq-scheduled produce|work SERVERS RECORD_FILE LIMIT_FILE RATE
kind, role, servers, record_file, limit_file, rate = ARGV

require 'sidekiq'
require 'sidekiq/cli' if role == 'work'

DELAY_SECONDS = 0.1
RECORDS = File.open(record_file, 'a')

class Job
  include Sidekiq::Worker

  def perform(number)
    RECORDS.syswrite("#{number}\n")
    sleep ENV.fetch('JOB_MS').to_f / 1000
  end
end

def connection_options(servers)
  return { url: "redis://127.0.0.1:#{servers}" } if servers.include?('/')

  { url: 'redis://mymaster', sentinels: servers.split(',').map { |port| { host: '127.0.0.1', port: port.to_i } } }
end

def work(queue)
  # Sidekiq insists on loading an application. This file is the application, and must not run again.
  $LOADED_FEATURES << File.expand_path(__FILE__)
  Sidekiq::CLI.instance.parse(['--concurrency', '1', '--queue', queue, '--require', File.expand_path(__FILE__)])
  Sidekiq.options[:poll_interval_average] = 0.5
  Sidekiq.logger.level = Logger::WARN
  Sidekiq::CLI.instance.run
end

def produce(queue, limit_file, rate)
  acknowledged = 0
  (0..).each do |number|
    sleep 1.0 / rate
    sleep 1.0 / rate while acknowledged >= File.read(limit_file).to_i
    job = Job.set(queue: queue)
    queue == 'sidekiq-scheduled' ? job.perform_in(DELAY_SECONDS, number) : job.perform_async(number)
    RECORDS.syswrite("#{number}\n")
    acknowledged += 1
  rescue StandardError => e
    warn e.inspect
    sleep 0.1
  end
end

Redis.silence_deprecations = true
Sidekiq.redis = connection_options(servers)
role == 'work' ? work(kind) : produce(kind, limit_file, rate.to_i)
