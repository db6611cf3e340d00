<?php

// Handles jobs until SIGTERM: worker.php QUEUE

use Holdfast\Basic\V1\{DeleteRequest, FailRequest, Job, ReserveRequest};

require __DIR__ . '/vendor/autoload.php';

/** Put your work here. It may block, and an exception fails the job. */
function handle(Job $job): void
{
    echo "started {$job->getId()}\n";
    $seconds = json_decode($job->getBody(), flags: JSON_THROW_ON_ERROR);
    time_sleep_until(microtime(true) + $seconds + 0.01); // SIGTERM would cut sleep() short.
    echo "finished {$job->getId()}\n";
}

/** Handles a job and settles it. Exits afterwards if SIGTERM has arrived. */
function run(Nodes $nodes, Job $job): void
{
    $stopping = false;
    pcntl_signal(SIGTERM, function () use (&$stopping) {
        $stopping = true;
    });
    try {
        handle($job);
        [$method, $request] = ['Delete', new DeleteRequest()];
    } catch (Throwable $error) {
        [$method, $request] = ['Fail', new FailRequest(['error' => mb_scrub((string) $error)])];
    }
    try {
        // With `last`, a stopping worker gets no further job.
        $nodes->call($method, $request->setLease($job->getLease())->setLast($stopping));
    } catch (RuntimeException $error) {
        if ($error->getCode() !== Grpc\STATUS_ABORTED) {
            throw $error;
        }
        error_log("too late: {$error->getMessage()}");
    }
    // PHP runs no signal handler while it waits for a job, so let the signal end an idle worker.
    pcntl_signal(SIGTERM, SIG_DFL);
    if ($stopping) {
        exit;
    }
}

pcntl_async_signals(true);
$nodes = new Nodes();
$request = new ReserveRequest(['queues' => array_slice($argv, 1)]);
$nodes->repeat(function ($client, $metadata) use ($nodes, $request) {
    $call = $client->Reserve($request, $metadata);
    foreach ($call->responses() as $response) {
        foreach ($response->getJobs() as $job) {
            run($nodes, $job);
        }
    }
    return [null, $call->getStatus()];
});
