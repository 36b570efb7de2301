// Command s3proxy passes requests on to an S3 server, delays each, and counts them.
//
//	s3proxy LISTEN http://TARGET 30ms
//
// GET /_counts returns the counts as JSON, and begins to count anew.
package main

import (
	"encoding/json"
	"log"
	"net/http"
	"net/url"
	"os"
	"time"

	"klogfs/internal/test/s3test"
)

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: s3proxy LISTEN http://TARGET DELAY")
	}
	target, err := url.Parse(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	delay, err := time.ParseDuration(os.Args[3])
	if err != nil {
		log.Fatal(err)
	}
	proxy := s3test.NewProxy(target)
	proxy.SetDelay(delay)
	log.Fatal(http.ListenAndServe(os.Args[1], http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/_counts" {
			proxy.ServeHTTP(w, r)
			return
		}
		if err := json.NewEncoder(w).Encode(proxy.Counts()); err != nil {
			log.Print(err)
		}
		proxy.ResetCounts()
	})))
}
