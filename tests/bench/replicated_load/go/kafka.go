package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// kafkaQueue is a topic with one partition. The share group has the queue's name.
type kafkaQueue struct {
	producer  *kgo.Client
	configure sync.Once
}

func dialKafka(options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.SeedBrokers(nodes...), kgo.MetadataMinAge(250*time.Millisecond))
	if config := tlsConfig(); config != nil {
		options = append(options, kgo.DialTLSConfig(config))
	}
	if wary {
		options = append(options,
			kgo.ProduceRequestTimeout(time.Second), kgo.RequestTimeoutOverhead(time.Second),
			kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }))
	}
	return must(kgo.NewClient(options...))
}

// By default, the producer waits for all replicas in sync, is idempotent, and uses Snappy.
func newKafka() System { return &kafkaQueue{producer: dialKafka(kgo.ProducerLinger(0))} }

func (k *kafkaQueue) Create(queues ...string) {
	k.configure.Do(func() { insist(k.startAtOldest) })
	request := kmsg.NewPtrCreateTopicsRequest()
	for _, queue := range queues {
		request.Topics = append(request.Topics,
			kmsg.CreateTopicsRequestTopic{Topic: queue, NumPartitions: 1, ReplicationFactor: 3})
	}
	insist(func() error {
		response, err := request.RequestWith(background, k.producer)
		if err != nil {
			return err
		}
		for _, topic := range response.Topics {
			if topic.ErrorCode != 0 && topic.ErrorCode != kerr.TopicAlreadyExists.Code {
				return kerr.ErrorForCode(topic.ErrorCode)
			}
		}
		return nil
	})
}

func (k *kafkaQueue) startAtOldest() error {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: *queueName,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: new("earliest")},
		},
	}}
	response, err := request.RequestWith(background, k.producer)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Resources[0].ErrorCode)
}

// The client finds the leader by itself. After a fault, the internal topics must catch up too.
func (k *kafkaQueue) Attach(queue string) (int, error) {
	response, err := kmsg.NewPtrMetadataRequest().RequestWith(background, k.producer)
	if err != nil {
		return 0, err
	}
	leader, err := 0, errors.New("the topic does not exist yet")
	for _, topic := range response.Topics {
		for _, partition := range topic.Partitions {
			if len(partition.ISR) < 3 {
				return 0, errors.New(*topic.Topic + " lacks three replicas in sync")
			}
			if *topic.Topic == queue {
				leader, err = int(partition.Leader), nil
			}
		}
	}
	return leader, err
}

func (k *kafkaQueue) Send(queue string, body []byte) {
	record := &kgo.Record{Topic: queue, Value: body}
	k.producer.Produce(background, record, func(_ *kgo.Record, err error) { answered(body, err) })
}

// The acknowledgements travel with the next fetch.
func (k *kafkaQueue) Consume(ctx context.Context, queues []string) {
	consumer := dialKafka(kgo.ShareGroup(*queueName), kgo.ConsumeTopics(queues...),
		kgo.ShareMaxRecords(int32(*window)))
	defer consumer.Close()
	for ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			handle(r.Value)
			r.Ack(kgo.AckAccept)
		})
	}
}

func (k *kafkaQueue) Left(queue string) (int, error) {
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	request.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{
		GroupID: *queueName,
		Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{
			{Topic: queue, Partitions: []int32{0}},
		},
	}}
	response, err := request.RequestWith(background, k.producer)
	if err != nil {
		return 0, err
	}
	if group := response.Groups[0]; len(group.Topics) == 0 {
		return -1, kerr.ErrorForCode(group.ErrorCode)
	}
	partition := response.Groups[0].Topics[0].Partitions[0]
	return int(partition.Lag), kerr.ErrorForCode(partition.ErrorCode)
}
