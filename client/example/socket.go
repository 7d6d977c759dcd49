// A REQ socket for consume.go. Debian has no ZeroMQ binding for Go, so this calls libzmq directly. Any binding will do.
package main

// #cgo LDFLAGS: -lzmq
// #include <zmq.h>
import "C"

import (
	"log"
	"time"
	"unsafe"

	"github.com/vmihailenco/msgpack/v5"
)

type socket struct{ handle unsafe.Pointer }

var context = C.zmq_ctx_new()

func dial(address string, timeout time.Duration) socket {
	handle, endpoint := C.zmq_socket(context, C.ZMQ_REQ), []byte("tcp://"+address+"\x00")
	for option, value := range map[C.int]C.int{C.ZMQ_LINGER: 0, C.ZMQ_RCVTIMEO: C.int(timeout.Milliseconds())} {
		C.zmq_setsockopt(handle, option, unsafe.Pointer(&value), C.sizeof_int)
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
