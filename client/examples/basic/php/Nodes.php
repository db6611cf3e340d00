<?php

use Holdfast\Basic\V1\JobQueueClient;

/** Connects to Holdfast's nodes, and moves to the next one after an error. */
final class Nodes
{
    private const REJECTIONS = [
        Grpc\STATUS_ABORTED,
        Grpc\STATUS_INVALID_ARGUMENT,
        Grpc\STATUS_NOT_FOUND,
        Grpc\STATUS_PERMISSION_DENIED,
        Grpc\STATUS_UNAUTHENTICATED,
    ];

    private array $clients = [];
    private array $metadata = [];

    public function __construct()
    {
        $ca = getenv('QUEUE_CA');
        foreach (explode(',', getenv('QUEUE_NODES') ?: '127.0.0.1:7400') as $address) {
            $this->clients[] = new JobQueueClient($address, [
                'credentials' => $ca ? Grpc\ChannelCredentials::createSsl(file_get_contents($ca)) : null,
                // Without these, a worker would wait at a frozen node forever.
                'grpc.keepalive_time_ms' => 10_000,
                'grpc.http2.max_pings_without_data' => 0,
            ]);
        }
        if ($token = getenv('QUEUE_TOKEN')) {
            $this->metadata['authorization'] = ["Bearer $token"];
        }
    }

    /**
     * Runs $call($client, $metadata) at one node after another, until it succeeds or Holdfast
     * rejects it. $call returns a response and a status.
     */
    public function repeat(callable $call): mixed
    {
        while (true) {
            [$response, $status] = $call($this->clients[0], $this->metadata);
            if ($status->code === Grpc\STATUS_OK) {
                return $response;
            }
            // A proxy can send these codes too, but only Holdfast adds details.
            if (in_array($status->code, self::REJECTIONS) && isset($status->metadata['grpc-status-details-bin'])) {
                throw new RuntimeException($status->details, $status->code);
            }
            error_log("trying the next node after $status->code: $status->details");
            $this->clients[] = array_shift($this->clients);
            sleep(1);
        }
    }

    /** Repeats Enqueue, Delete or Fail until Holdfast responds. */
    public function call(string $method, object $request): object
    {
        $options = ['timeout' => 15_000_000]; // microseconds
        return $this->repeat(fn ($client, $metadata) => $client->$method($request, $metadata, $options)->wait());
    }
}
