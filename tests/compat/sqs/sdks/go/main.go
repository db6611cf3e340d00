// Command sqs_uses runs the Go SDK against the endpoint in its argument. It panics on any fault.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"reflect"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func expect[T any](want, got T) {
	if !reflect.DeepEqual(want, got) {
		panic(fmt.Sprintf("want %v, got %v", want, got))
	}
}

func create(ctx context.Context, client *sqs.Client, name string) *string {
	return must(client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: &name})).QueueUrl
}

func receive(ctx context.Context, client *sqs.Client, url *string) []types.Message {
	return must(client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
		QueueUrl: url, MaxNumberOfMessages: 10, MessageAttributeNames: []string{"All"},
	})).Messages
}

func roundTrip(ctx context.Context, client *sqs.Client) {
	url, body := create(ctx, client, "shop-go-typed"), "grüße <😀>\r\n"
	attributes := map[string]types.MessageAttributeValue{
		"n": {DataType: new("Number.int"), StringValue: new("42")},
		"b": {DataType: new("Binary"), BinaryValue: []byte{0, 1, 255}},
	}
	sent := must(client.SendMessageBatch(ctx, &sqs.SendMessageBatchInput{
		QueueUrl: url,
		Entries: []types.SendMessageBatchRequestEntry{
			{Id: new("now"), MessageBody: &body, MessageAttributes: attributes},
			{Id: new("later"), MessageBody: &body, DelaySeconds: 900},
		},
	}))
	expect(2, len(sent.Successful))
	messages := receive(ctx, client, url)
	expect(1, len(messages))
	expect(body, *messages[0].Body)
	expect(attributes, messages[0].MessageAttributes)
	must(client.ChangeMessageVisibility(ctx, &sqs.ChangeMessageVisibilityInput{
		QueueUrl: url, ReceiptHandle: messages[0].ReceiptHandle, VisibilityTimeout: 0,
	}))
	deleted := must(client.DeleteMessageBatch(ctx, &sqs.DeleteMessageBatchInput{
		QueueUrl: url,
		Entries: []types.DeleteMessageBatchRequestEntry{
			{Id: new("good"), ReceiptHandle: receive(ctx, client, url)[0].ReceiptHandle},
			{Id: new("bad"), ReceiptHandle: new("made-up")},
		},
	}))
	expect("good", *deleted.Successful[0].Id)
	expect("ReceiptHandleIsInvalid", *deleted.Failed[0].Code)
	must(client.DeleteQueue(ctx, &sqs.DeleteQueueInput{QueueUrl: url}))
	_, err := client.PurgeQueue(ctx, &sqs.PurgeQueueInput{QueueUrl: url})
	expect(true, errors.As(err, new(*types.QueueDoesNotExist)))
}

func pages(ctx context.Context, client *sqs.Client) {
	var created, listed []string
	for number := range 3 {
		created = append(created, *create(ctx, client, fmt.Sprint("shop-go-page-", number)))
	}
	input := &sqs.ListQueuesInput{QueueNamePrefix: new("shop-go-page-"), MaxResults: aws.Int32(2)}
	paginator := sqs.NewListQueuesPaginator(client, input)
	for range 2 {
		listed = append(listed, must(paginator.NextPage(ctx)).QueueUrls...)
	}
	expect(created, listed)
	expect(false, paginator.HasMorePages())
}

// lossyClient loses the answer to its first request.
type lossyClient struct{ requests int }

func (c *lossyClient) Do(request *http.Request) (*http.Response, error) {
	response := must(http.DefaultClient.Do(request))
	if c.requests++; c.requests > 1 {
		return response, nil
	}
	expect(http.StatusOK, response.StatusCode)
	return nil, errors.Join(io.ErrUnexpectedEOF, response.Body.Close())
}

func retryAddsNoMessage(ctx context.Context, client *sqs.Client) {
	url, lossy := create(ctx, client, "shop-go-retry"), &lossyClient{}
	must(client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: url, MessageBody: new("once")},
		func(options *sqs.Options) { options.HTTPClient = lossy }))
	expect(2, lossy.requests)
	expect(1, len(receive(ctx, client, url)))
}

func main() {
	ctx, endpoint := context.Background(), os.Args[1]
	cfg := must(config.LoadDefaultConfig(ctx))
	client := sqs.NewFromConfig(cfg, func(options *sqs.Options) {
		options.BaseEndpoint = aws.String(endpoint)
		options.Region = "us-east-1"
	})
	roundTrip(ctx, client)
	retryAddsNoMessage(ctx, client)
	pages(ctx, client)
}
