<?php
// Drives Predis or phpredis. drivers.py describes the arguments and the output.

require '/usr/share/php/Predis/autoload.php';

function predis(array $addresses, bool $isRecipe): Predis\Client
{
    $options = ['replication' => 'sentinel', 'service' => 'mymaster'];
    $query = '';
    if ($isRecipe) {
        $options['parameters'] = ['timeout' => 1, 'read_write_timeout' => 1];
        $query = '?' . http_build_query($options['parameters']);
    }
    $client = new Predis\Client(array_map(fn ($one) => "tcp://$one$query", $addresses), $options);
    if ($isRecipe) {
        $client->getConnection()->setRetryWait(100);
    }
    return $client;
}

// Returns the host and port of a replica that is up, or else of the primary.
function discover(RedisSentinel $sentinel, bool $isReader): array|false
{
    $replicas = $isReader ? $sentinel->slaves('mymaster') : [];
    foreach ($replicas ?: [] as $replica) {
        if ($replica['flags'] === 'slave') {
            return [$replica['ip'], $replica['port']];
        }
    }
    return $sentinel->getMasterAddrByName('mymaster');
}

// phpredis leaves the search to the application. A timeout of 0 is its default.
function phpredis(array $addresses, float $timeout, bool $isReader): Redis
{
    foreach ($addresses as $address) {
        [$host, $port] = explode(':', $address);
        try {
            $sentinel = new RedisSentinel($host, (int) $port, $timeout, null, 0, $timeout);
            $found = discover($sentinel, $isReader);
        } catch (RedisException) {
            continue;
        }
        if ($found) {
            $client = new Redis();
            $client->connect($found[0], (int) $found[1], $timeout, null, 0, $timeout);
            return $client;
        }
    }
    throw new RedisException('no Sentinel names a server');
}

[, $library, $role, $settings] = $argv;
$addresses = array_slice($argv, 4);
$isPredis = $library === 'predis';
$isRecipe = $settings === 'recipe';

echo 'version ', $isPredis ? Predis\Client::VERSION : phpversion('redis'), "\n";
$client = null;
while (true) {
    try {
        $client ??= $isPredis
            ? predis($addresses, $isRecipe)
            : phpredis($addresses, $isRecipe ? 1 : 0, $role === 'reader');
        $reply = $role === 'reader' ? $client->get('read') : $client->set('written', '1');
        $result = $reply ? 'ok' : 'error empty reply';
    } catch (Exception $error) {
        $result = "error {$error->getMessage()}";
    }
    printf("%.3f %s\n", microtime(true), $result);
    // Predis never returns to a Sentinel that has failed, so its recipe makes a new client too.
    if ($role === 'newcomer' || ($result !== 'ok' && ($isRecipe || !$isPredis))) {
        $client = null;
    }
    usleep(50_000);
}
