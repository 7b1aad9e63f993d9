# Drives redis-rb. drivers.py describes the arguments and the output.

require "redis"

role, settings, *addresses = ARGV
sentinels = addresses.map { |address| %i[host port].zip(address.split(":")).to_h }
options = { url: "redis://mymaster", sentinels:, role: role == "reader" ? :slave : :master }
options[:timeout] = 1 if settings == "recipe"

$stdout.sync = true
puts "version #{Redis::VERSION}"
client = Redis.new(options)
loop do
  begin
    reply = role == "reader" ? client.get("read") : client.set("written", "1")
    result = reply ? "ok" : "error empty reply"
  rescue StandardError => error
    result = "error #{error.message}"
  end
  puts "#{Time.now.to_f} #{result}"
  if role == "newcomer"
    client.close
    client = Redis.new(options)
  end
  sleep 0.05
end
