// Checks heads and proofs with Go's own packages for signed notes and transparent logs. go_test.py runs it:
//
//	check_heads new NAME                  prints a secret key and its public half
//	check_heads KEY LEAVES FILE...        prints a line for each head or proof; LEAVES is a JSON list of all leaves
package main

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// All hashes of a tree, in the order in which tlog stores them.
type store []tlog.Hash

func (all store) ReadHashes(indexes []int64) ([]tlog.Hash, error) {
	var found []tlog.Hash
	for _, index := range indexes {
		found = append(found, all[index])
	}
	return found, nil
}

func checkHead(text string, key note.Verifier, all store) tlog.Tree {
	lines := strings.Split(must(note.Open([]byte(text), note.VerifierList(key))).Text, "\n")
	tree := tlog.Tree{N: must(strconv.ParseInt(lines[1], 10, 64)), Hash: must(tlog.ParseHash(lines[2]))}
	if len(lines) != 4 || must(tlog.TreeHash(tree.N, all)) != tree.Hash {
		check(errors.New("the head is not that of these leaves"))
	}
	return tree
}

func checkProof(text string, key note.Verifier, all store) int64 {
	front, head, _ := strings.Cut(text, "\n\n")
	tree := checkHead(head, key, all)
	lines := strings.Split(front, "\n")
	leaf := must(base64.StdEncoding.DecodeString(strings.TrimPrefix(lines[1], "extra ")))
	index := must(strconv.ParseInt(strings.TrimPrefix(lines[2], "index "), 10, 64))
	var path tlog.RecordProof
	for _, line := range lines[3:] {
		path = append(path, must(tlog.ParseHash(line)))
	}
	check(tlog.CheckRecord(path, tree.N, tree.Hash, index, tlog.RecordHash(leaf)))
	return index
}

func checkConsistency(text string, key note.Verifier, all store) (int64, int64) {
	front, head, _ := strings.Cut(text, "\n\n")
	tree := checkHead(head, key, all)
	lines := strings.Split(front, "\n")
	old := must(strconv.ParseInt(strings.TrimPrefix(lines[0], "old "), 10, 64))
	var path tlog.TreeProof
	for _, line := range lines[1:] {
		path = append(path, must(tlog.ParseHash(line)))
	}
	check(tlog.CheckTree(path, tree.N, tree.Hash, old, must(tlog.TreeHash(old, all))))
	return old, tree.N
}

func main() {
	if os.Args[1] == "new" {
		secret, public, err := note.GenerateKey(rand.Reader, os.Args[2])
		check(err)
		fmt.Println(secret, public)
		return
	}
	key := must(note.NewVerifier(os.Args[1]))
	var leaves []string
	check(json.Unmarshal(must(os.ReadFile(os.Args[2])), &leaves))
	var all store
	for index, leaf := range leaves {
		all = append(all, must(tlog.StoredHashes(int64(index), []byte(leaf), all))...)
	}
	for _, path := range os.Args[3:] {
		if text := string(must(os.ReadFile(path))); strings.HasPrefix(text, "c2sp.org/tlog-proof@v1\n") {
			fmt.Println("proof", checkProof(text, key, all))
		} else if strings.HasPrefix(text, "old ") {
			old, size := checkConsistency(text, key, all)
			fmt.Println("from", old, "to", size)
		} else {
			fmt.Println("head", checkHead(text, key, all).N)
		}
	}
}
