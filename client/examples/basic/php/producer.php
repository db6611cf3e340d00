<?php

// Adds a job for each body: producer.php QUEUE BODY...

use Holdfast\Basic\V1\EnqueueRequest;

require __DIR__ . '/vendor/autoload.php';

$nodes = new Nodes();
foreach (array_slice($argv, 2) as $body) {
    // With this key, a repeat adds no second job.
    $request = new EnqueueRequest(['queue' => $argv[1], 'body' => $body, 'dedup_key' => bin2hex(random_bytes(16))]);
    echo "added {$nodes->call('Enqueue', $request)->getId()}\n";
}
