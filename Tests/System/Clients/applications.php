<?php
// The applications in PHP of test_applications.py: php applications.php NAME PORT

require '/usr/share/php/Symfony/Component/Cache/autoload.php';

use Symfony\Component\Cache\Adapter\RedisAdapter;
use Symfony\Component\Cache\Adapter\RedisTagAwareAdapter;

function check(bool $claim, string $what): void
{
    if (!$claim) {
        fwrite(STDERR, "not true: $what\n");
        exit(1);
    }
}

function session(string $seed): void
{
    ini_set('session.save_handler', 'rediscluster');
    ini_set('session.save_path', "seed[]=$seed");
    keep_basket();
    check(session_destroy(), 'the session ends');
}

function plain_session(string $address): void
{
    ini_set('session.save_handler', 'redis');
    ini_set('session.save_path', "tcp://$address?database=3");
    keep_basket();
}

function keep_basket(): void
{
    session_start();
    $_SESSION['basket'] = ['tea', 'milk'];
    session_write_close();
    $_SESSION = [];
    session_start();
    check($_SESSION === ['basket' => ['tea', 'milk']], 'the session comes back');
}

function cache(string $seed): void
{
    $cache = new RedisAdapter(new RedisCluster(null, [$seed]), 'plain', 60);
    foreach (range(1, 50) as $number) {
        $cache->saveDeferred($cache->getItem("page$number")->set($number));
    }
    check($cache->commit(), 'the items are saved');
    check($cache->getItem('page7')->get() === 7, 'an item comes back');
    check($cache->clear() && !$cache->hasItem('page7'), 'the cache is cleared');
}

function tags(string $seed): void
{
    $cache = new RedisTagAwareAdapter(new RedisCluster(null, [$seed]), 'tagged', 60);
    foreach (range(1, 50) as $number) {
        $cache->get("page$number", fn ($item) => $item->tag($number % 2 ? 'odd' : 'even')->getKey());
    }
    check($cache->hasItem('page7'), 'an item is saved');
    check($cache->invalidateTags(['odd']), 'a tag is invalidated');
    check(!$cache->hasItem('page7') && $cache->hasItem('page8'), 'only its items are gone');
    check($cache->deleteItem('page8') && !$cache->hasItem('page8'), 'an item is deleted');
}

$argv[1]("127.0.0.1:$argv[2]");
