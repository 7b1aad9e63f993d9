# Rails' cache, for test_plain_applications.py: ruby plain_applications.rb URL

require "active_support"
require "active_support/cache/redis_cache_store"
require "active_support/core_ext/numeric/time"

# By default the store hides errors, and a failed read is a miss.
cache = ActiveSupport::Cache::RedisCacheStore.new(
  url: ARGV[0], error_handler: ->(exception:, **) { raise exception })
prices = { "tea" => 3, "milk" => 2, "rum" => 9 }
cache.write_multi(prices)
abort "read_multi misses" unless cache.read_multi(*prices.keys) == prices
cache.delete_multi(%w[tea milk])
abort "delete_multi leaves keys" unless cache.read_multi(*prices.keys) == { "rum" => 9 }
cache.delete_matched("r*")
abort "delete_matched leaves keys" if cache.exist?("rum")
