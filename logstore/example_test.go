package logstore_test

import (
	"fmt"
	"log"
	"os"

	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
)

// A program opens a store, creates a topic, appends records, and reads them.
func Example() {
	dir, err := os.MkdirTemp("", "orders")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	store, err := logstore.Open([]string{dir}, logstore.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()

	if err := store.CreateTopic("orders", 1, map[string]string{"retention.ms": "3600000"}); err != nil {
		log.Fatal(err)
	}
	orders, err := store.Partition(logstore.TopicPartition{Topic: "orders"})
	if err != nil {
		log.Fatal(err)
	}
	first, err := orders.Append(
		logstore.ProducerRecord{Key: []byte("anna"), Value: []byte("tea")},
		logstore.ProducerRecord{Key: []byte("ben"), Value: []byte("coffee")},
	)
	if err != nil {
		log.Fatal(err)
	}
	if err := orders.Sync(); err != nil { // now the records survive a power cut
		log.Fatal(err)
	}

	for r, err := range orders.Records(first) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("offset %d: %s wants %s\n", r.Offset, r.Key, r.Value)
	}

	// Output:
	// offset 0: anna wants tea
	// offset 1: ben wants coffee
}

// Tests can keep a store in memory.
func ExampleOptions_disk() {
	orders := inMemory("orders", "tea", "coffee")
	fmt.Println(orders.Name(), "has", orders.EndOffset(), "records")

	// Output:
	// orders-0 has 2 records
}

// Locate finds one record without reading the others.
func ExamplePartition_locate() {
	orders := inMemory("orders", "tea", "coffee", "juice")
	location, err := orders.Locate(1)
	if err != nil {
		log.Fatal(err)
	}
	value, err := location.ReadValue(nil)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n", value)

	// Output:
	// coffee
}

// A view presents the records as text, which can be read from any position.
func ExamplePartition_view() {
	orders := inMemory("orders", "tea", "coffee", "juice")
	reader := orders.View(logstore.FormatValues).Open()
	defer reader.Close()
	text, err := reader.Read(4, 100)
	if err != nil {
		log.Fatal(err)
	}
	defer text.Release()
	fmt.Printf("%s", text.B)

	// Output:
	// coffee
	// juice
}

// inMemory returns a partition of a store in memory with some values.
func inMemory(topic string, values ...string) *logstore.Partition {
	store, err := logstore.Open([]string{"/logs"}, logstore.Options{Disk: memdisk.New()})
	if err != nil {
		log.Fatal(err)
	}
	if err := store.CreateTopic(topic, 1, nil); err != nil {
		log.Fatal(err)
	}
	p, err := store.Partition(logstore.TopicPartition{Topic: topic})
	if err != nil {
		log.Fatal(err)
	}
	for _, v := range values {
		if _, err := p.Append(logstore.ProducerRecord{Value: []byte(v)}); err != nil {
			log.Fatal(err)
		}
	}
	return p
}
