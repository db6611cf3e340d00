<?php
// Symfony Messenger's bus and worker on the transport in MESSENGER_TRANSPORT_DSN.

require 'Symfony/Component/EventDispatcher/autoload.php';
require 'Symfony/Component/Messenger/Bridge/AmazonSqs/autoload.php';

use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Messenger\Bridge\AmazonSqs\Transport\AmazonSqsFifoStamp;
use Symfony\Component\Messenger\Bridge\AmazonSqs\Transport\AmazonSqsTransportFactory;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\EventListener\SendFailedMessageForRetryListener;
use Symfony\Component\Messenger\EventListener\StopWorkerOnMessageLimitListener;
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\MessageBus;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\Retry\MultiplierRetryStrategy;
use Symfony\Component\Messenger\Stamp\DelayStamp;
use Symfony\Component\Messenger\Transport\Serialization\PhpSerializer;
use Symfony\Component\Messenger\Transport\TransportInterface;
use Symfony\Component\Messenger\Worker;
use Symfony\Contracts\Service\ServiceLocatorTrait;

final class Order
{
    public function __construct(public string $text)
    {
    }
}

final class Services implements Psr\Container\ContainerInterface
{
    use ServiceLocatorTrait;
}

function expect(mixed $expected, mixed $actual): void
{
    if ($expected !== $actual) {
        throw new LogicException('expected '.json_encode($expected).', got '.json_encode($actual));
    }
}

function transport(string $dsn): TransportInterface
{
    return (new AmazonSqsTransportFactory())->createTransport($dsn, [], new PhpSerializer());
}

/** Returns the texts of the next $count deliveries. The order "flaky" fails once. */
function work(TransportInterface $transport, int $count): array
{
    $seen = [];
    $handler = function (Order $order) use (&$seen): void {
        $seen[] = $order->text;
        if ('flaky' === $order->text && 1 === array_count_values($seen)['flaky']) {
            throw new RuntimeException('try again');
        }
    };
    $handlers = new HandlersLocator([Order::class => [$handler]]);
    $events = new EventDispatcher();
    $events->addSubscriber(new StopWorkerOnMessageLimitListener($count));
    $events->addSubscriber(new SendFailedMessageForRetryListener(
        new Services(['sqs' => fn () => $transport]),
        new Services(['sqs' => fn () => new MultiplierRetryStrategy()]),
    ));
    $bus = new MessageBus([new HandleMessageMiddleware($handlers)]);
    (new Worker(['sqs' => $transport], $bus, $events))->run(['sleep' => 50_000]);

    return $seen;
}

$dsn = getenv('MESSENGER_TRANSPORT_DSN');
$text = "grüße <&> +%\r\n";
$standard = transport($dsn);
$standard->send(new Envelope(new Order('much later'), [new DelayStamp(900_000)]));
$standard->send(new Envelope(new Order($text)));
$standard->send(new Envelope(new Order('flaky')));
expect(2, $standard->getMessageCount());
expect([$text, 'flaky', 'flaky'], work($standard, 3));
expect(0, $standard->getMessageCount());

// More than one receive holds, so the last ones arrive only if the deletes work.
$texts = array_map(fn (int $number) => "order-$number", range(1, 12));
$fifo = transport(str_replace('?', '.fifo?', $dsn));
foreach ([$texts[0], ...$texts] as $text) {
    $fifo->send(new Envelope(new Order($text), [new AmazonSqsFifoStamp('anna', $text)]));
}
expect($texts, work($fifo, count($texts)));
