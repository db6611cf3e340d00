<?php

use Holdfast\Basic\V1\JobQueueClient;

/** Connects to Holdfast's nodes. gRPC sends each call to a healthy one. */
final class Nodes
{
    private const CONFIG = '{
        "loadBalancingConfig": [{"round_robin": {}}], "healthCheckConfig": {"serviceName": ""},
        "methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": 5, "initialBackoff": "0.2s",
            "maxBackoff": "1s", "backoffMultiplier": 2, "retryableStatusCodes": ["UNAVAILABLE"]}}]}';
    private const FINAL_CODES = [
        Grpc\STATUS_ABORTED,
        Grpc\STATUS_INVALID_ARGUMENT,
        Grpc\STATUS_NOT_FOUND,
        Grpc\STATUS_PERMISSION_DENIED,
        Grpc\STATUS_UNAUTHENTICATED,
    ];

    public readonly JobQueueClient $queue;
    public readonly array $metadata;

    public function __construct()
    {
        $ca = getenv('QUEUE_CA');
        $options = [
            'credentials' => $ca ? Grpc\ChannelCredentials::createSsl(file_get_contents($ca)) : null,
            'grpc.service_config' => self::CONFIG,
            'grpc.max_receive_message_length' => -1,
            'grpc.max_reconnect_backoff_ms' => 5000,
            // Without these two, a worker would wait at a frozen node forever.
            'grpc.keepalive_time_ms' => 10_000,
            'grpc.http2.max_pings_without_data' => 0,
        ];
        $target = getenv('QUEUE_NODES') ?: '127.0.0.1:7400';
        if (str_contains($target, ',')) {
            $addresses = array_filter(array_map(self::resolve(...), explode(',', $target)))
                ?: throw new RuntimeException("none of these names has an address: $target");
            $target = 'ipv4:' . implode(',', $addresses);
            $options['grpc.default_authority'] = 'localhost'; // Every node's certificate has it.
        }
        $this->queue = new JobQueueClient($target, $options);
        $this->metadata = ($token = getenv('QUEUE_TOKEN')) ? ['authorization' => ["Bearer $token"]] : [];
    }

    /**
     * Repeats Enqueue, Delete or Fail until it succeeds or its error is final. gRPC's own retries
     * cover only a short fault.
     */
    public function call(string $method, object $request): object
    {
        $options = ['timeout' => 15_000_000]; // microseconds
        while (true) {
            [$response, $status] = $this->queue->$method($request, $this->metadata, $options)->wait();
            if ($status->code === Grpc\STATUS_OK) {
                return $response;
            }
            self::pauseOrThrow($status);
        }
    }

    /** Waits a second after a temporary error, and throws a final one. */
    public static function pauseOrThrow(object $status): void
    {
        // A proxy can send these codes too, but only Holdfast adds details.
        if (in_array($status->code, self::FINAL_CODES) && isset($status->metadata['grpc-status-details-bin'])) {
            throw new RuntimeException($status->details, $status->code);
        }
        error_log("trying again after $status->code: $status->details");
        sleep(1);
    }

    /** gRPC takes a list only as IP addresses. A node that is down may have none. */
    private static function resolve(string $node): ?string
    {
        [$host, $port] = explode(':', $node);
        return ($ips = gethostbynamel($host)) ? "$ips[0]:$port" : null;
    }
}
