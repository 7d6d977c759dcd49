// A REQ socket for consume.go. Debian has no ZeroMQ binding for Go, so this calls libzmq directly. Any binding will do.
package main

// #cgo LDFLAGS: -lzmq
// #include <zmq.h>
import "C"

import (
	"log"
	"os"
	"regexp"
	"time"
	"unsafe"

	"github.com/vmihailenco/msgpack/v5"
)

type socket struct{ handle unsafe.Pointer }

var context = C.zmq_ctx_new()
var curveOptions = map[string]C.int{
	"server": C.ZMQ_CURVE_SERVERKEY, "public-key": C.ZMQ_CURVE_PUBLICKEY, "secret-key": C.ZMQ_CURVE_SECRETKEY,
}

func dial(address string, timeout time.Duration) socket {
	handle, endpoint := C.zmq_socket(context, C.ZMQ_REQ), []byte("tcp://"+address+"\x00")
	ms := C.int(timeout.Milliseconds())
	for option, value := range map[C.int]C.int{C.ZMQ_LINGER: 0, C.ZMQ_SNDTIMEO: ms, C.ZMQ_RCVTIMEO: ms} {
		C.zmq_setsockopt(handle, option, unsafe.Pointer(&value), C.sizeof_int)
	}
	if file := os.Getenv("ANEL_KEY"); file != "" {
		text, err := os.ReadFile(file)
		check(err)
		for name, option := range curveOptions {
			key := regexp.MustCompile(name + ` = "(.{40})"`).FindSubmatch(text)
			if key == nil || C.zmq_setsockopt(handle, option, unsafe.Pointer(&key[1][0]), 40) != 0 {
				log.Fatalln("ANEL_KEY has no usable", name)
			}
		}
	}
	if result, err := C.zmq_connect(handle, (*C.char)(unsafe.Pointer(&endpoint[0]))); result != 0 {
		log.Fatalln(address, err)
	}
	return socket{handle}
}

// ask sends a msgpack array and returns the answer, or nil after a timeout.
func (s socket) ask(request ...any) (answer []any) {
	packed, err := msgpack.Marshal(request)
	check(err)
	C.zmq_send(s.handle, unsafe.Pointer(&packed[0]), C.size_t(len(packed)), 0)
	var frame C.zmq_msg_t
	C.zmq_msg_init(&frame)
	defer C.zmq_msg_close(&frame)
	if size := C.zmq_msg_recv(&frame, s.handle, 0); size >= 0 {
		check(msgpack.Unmarshal(C.GoBytes(C.zmq_msg_data(&frame), size), &answer))
	}
	return answer
}

func (s socket) close() { C.zmq_close(s.handle) }

func check(err error) {
	if err != nil {
		log.Fatalln(err)
	}
}
