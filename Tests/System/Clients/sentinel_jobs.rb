# Sidekiq, for test_plain_applications.py. As a program, it does what sentinel_jobs.py does with
# "produce". `sidekiq --require` makes a worker of it.

require "sidekiq"

sentinels = ENV.fetch("SENTINELS").split(",").map do |address|
  host, port = address.split(":")
  { host: host, port: port.to_i }
end
redis = { url: "redis://mymaster/#{ENV.fetch("DATABASE")}", sentinels: sentinels, role: :master }
Sidekiq.configure_server { |configuration| configuration.redis = redis }
Sidekiq.configure_client { |configuration| configuration.redis = redis }

def note(file, number)
  File.write(File.join(ENV.fetch("RECORDS"), file), "#{number}\n", mode: "a")
end

class Job
  include Sidekiq::Worker

  def perform(number)
    note("done", number)
  end
end

if $PROGRAM_NAME == __FILE__
  (1..1_000_000).each do |number|
    begin
      Job.set(queue: number.even? ? "high" : "low").perform_async(number)
      note("added", number)
    rescue Redis::BaseError => error
      warn error
    end
    sleep 0.05
  end
end
