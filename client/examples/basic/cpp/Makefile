CXXFLAGS += -std=c++20 -Wall -Wextra
LDLIBS += $(shell pkg-config --libs grpc++ protobuf)
GENERATED = basic.pb.o basic.grpc.pb.o

all: producer worker

producer worker: %: %.o $(GENERATED)
	$(CXX) -o $@ $^ $(LDLIBS)

producer.o worker.o: nodes.h basic.pb.cc

basic.pb.cc basic.grpc.pb.cc &: basic.proto
	protoc basic.proto --cpp_out=. --grpc_out=. --plugin=protoc-gen-grpc=$$(command -v grpc_cpp_plugin)
