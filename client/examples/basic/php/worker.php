<?php

// Handles one job at a time until SIGTERM: worker.php QUEUE...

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

/** Handles a job and settles it. SIGTERM can set $stop meanwhile. */
function run(Nodes $nodes, Job $job, bool &$stop): void
{
    try {
        handle($job);
        [$method, $request] = ['Delete', new DeleteRequest()];
    } catch (Throwable $error) {
        [$method, $request] = ['Fail', new FailRequest(['error' => mb_scrub((string) $error)])];
    }
    try {
        $nodes->call($method, $request->setLease($job->getLease())->setLast($stop));
    } catch (RuntimeException $error) {
        if ($error->getCode() !== Grpc\STATUS_ABORTED) {
            throw $error;
        }
        error_log("too late: {$error->getMessage()}");
    }
}

$stop = false;
pcntl_async_signals(true);
pcntl_signal(SIGTERM, function () use (&$stop) {
    $stop = true;
});
$nodes = new Nodes();
// The worker holds no job between two calls. So each call names no leases, and returns whatever the
// one before had sent in vain.
$request = new ReserveRequest(['queues' => array_slice($argv, 1)]);
while (!$stop) {
    $call = $nodes->queue->Reserve($request, $nodes->metadata);
    foreach ($call->responses() as $response) {
        $request->setPreviousCall($response->getCall());
        foreach ($response->getJobs() as $job) {
            // A call without a name cannot give its job back.
            if (!$stop || $response->getCall() === '') {
                run($nodes, $job, $stop);
            }
        }
        if ($stop) {
            $call->cancel();
            break 2;
        }
    }
    Nodes::pauseOrThrow($call->getStatus());
}
if ($request->getPreviousCall() !== '') {
    $call = $nodes->queue->Reserve($request->setStopping(true), $nodes->metadata, ['timeout' => 15_000_000]);
    iterator_count($call->responses()); // Waits for the call's end.
}
