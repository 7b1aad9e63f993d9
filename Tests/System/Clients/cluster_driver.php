<?php
// Drives Predis or phpredis as a writer. See drivers.py and test_client_freezes.py.

require '/usr/share/php/Predis/autoload.php';

function predis(array $addresses, bool $hasTimeouts): Predis\Client
{
    $parameters = $hasTimeouts ? ['timeout' => 1, 'read_write_timeout' => 1] : [];
    $query = http_build_query($parameters);
    $seeds = array_map(fn ($address) => "tcp://$address?$query", $addresses);
    return new Predis\Client($seeds, ['cluster' => 'redis', 'parameters' => $parameters]);
}

function phpredis(array $addresses, bool $hasTimeouts): RedisCluster
{
    $timeouts = $hasTimeouts ? [1, 1] : [];
    return new RedisCluster(null, $addresses, ...$timeouts);
}

[, $library, , $settings] = $argv;
$addresses = array_slice($argv, 4);

echo 'version ', $library === 'predis' ? Predis\Client::VERSION : phpversion('redis'), "\n";
$client = null;
while (true) {
    try {
        $client ??= $library($addresses, $settings !== 'defaults');
        $result = $client->set('written', '1') ? 'ok' : 'error empty reply';
    } catch (Exception $error) {
        $result = "error {$error->getMessage()}";
    }
    printf("%.3f %s\n", microtime(true), $result);
    if ($result !== 'ok' && $settings === 'recipe' && $library === 'phpredis') {
        $client = null;
    }
    usleep(50_000);
}
