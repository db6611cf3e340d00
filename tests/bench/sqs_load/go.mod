module sqs_load

go 1.26.0
