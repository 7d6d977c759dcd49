// Prints each message with its sequence number, and resumes from CURSOR_FILE. A crash can repeat the last batch.
// Usage: consume 127.0.0.1:7001,127.0.0.1:7002 CURSOR_FILE
// If the ring uses keys, set ANEL_KEY to the key file.
package main

import (
	"fmt"
	"log"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var final = regexp.MustCompile(`\b(malformed|other_ledger|other_history|removed|damaged)\b`)

func expandPorts(addresses string) (feeds []string) {
	for _, address := range strings.Split(addresses, ",") {
		colon := strings.LastIndex(address, ":")
		ports := strings.SplitN(address[colon+1:], "..", 2)
		first, _ := strconv.Atoi(ports[0])
		last, _ := strconv.Atoi(ports[len(ports)-1])
		if colon < 1 || first < 1 || last < first {
			log.Fatalf("invalid address '%s': expected HOST:PORT or HOST:FIRST..LAST", address)
		}
		for port := first; port <= last; port++ {
			feeds = append(feeds, fmt.Sprintf("%s:%d", address[:colon], port))
		}
	}
	return feeds
}

func main() {
	feeds, file := expandPorts(os.Args[1]), os.Args[2]
	cursor, err := os.ReadFile(file)
	if !os.IsNotExist(err) {
		check(err)
	}
	for turn := 0; ; turn++ {
		feed := dial(feeds[turn%len(feeds)], 3*time.Second) // a live node answers within a second
		answer := feed.ask(1, "find", 0, 0, 0)
		if answer != nil && answer[1] == "bounds" {
			if cursor == nil { // start just before the oldest retained message
				oldest, _ := strconv.ParseUint(fmt.Sprint(answer[4]), 10, 64)
				cursor = []byte(fmt.Sprintf("%s:%d:", answer[2], oldest-1))
			}
			answer = feed.ask(1, "fetch", string(cursor), 100_000)
		}
		for ; answer != nil && answer[1] == "messages"; answer = feed.ask(1, "fetch", string(cursor), 100_000) {
			for _, row := range answer[4].([]any) {
				if row.([]any)[3] == nil { // the message was erased
					continue
				}
				_, err = fmt.Printf("%d %s\n", row.([]any)[0], row.([]any)[4])
				check(err)
			}
			cursor = []byte(answer[2].(string))
			check(os.WriteFile(file+".new", cursor, 0o600))
			check(os.Rename(file+".new", file))
		}
		if answer == nil {
			log.Printf("%s: no answer; if it is running, check ANEL_KEY", feeds[turn%len(feeds)])
		} else if final.MatchString(fmt.Sprintln(answer[2], answer[4])) { // a client port's code is in field 4
			log.Fatalln(answer[2:]...)
		} else {
			log.Printf("%s: %v", feeds[turn%len(feeds)], answer[3])
		}
		feed.close()
		time.Sleep(100 * time.Millisecond)
	}
}
