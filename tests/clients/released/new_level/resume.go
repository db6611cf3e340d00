// Uses a feature of level 10 from Go. ../fallbacks.py describes the output.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/api/holdfastv1"
)

func main() {
	hf, err := holdfast.FromEnvironment()
	if err != nil {
		log.Fatal(err)
	}
	defer hf.Close()
	request := &holdfastv1.ResumeQueueRequest{Queue: "q", OnlyHolds: true}
	_, err = hf.API().ResumeQueue(context.Background(), request)
	if failure, ok := errors.AsType[*holdfast.Error](err); ok {
		fmt.Println(failure.Reason, failure)
	} else if err != nil {
		log.Fatal(err)
	} else {
		fmt.Println("done")
	}
}
