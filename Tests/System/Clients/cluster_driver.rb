# Drives redis-rb as a writer. See drivers.py and test_client_freezes.py.

require "redis"

_role, settings, *addresses = ARGV
seeds = addresses.map { |address| "redis://#{address}" }
options = settings == "defaults" ? {} : { timeout: 1 }

$stdout.sync = true
puts "version #{Redis::VERSION}"
client = nil
loop do
  begin
    client ||= Redis.new(cluster: seeds, **options)
    client.set("written", "1")
    result = "ok"
  rescue Redis::BaseError => error
    result = "error #{error.message}"
  end
  puts "#{Time.now.to_f} #{result}"
  if result != "ok" && settings == "recipe"
    client&.close
    client = nil
    # A new client gives up if its first address times out.
    seeds.rotate!
  end
  sleep 0.05
end
