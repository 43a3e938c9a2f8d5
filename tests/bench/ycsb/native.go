// SPDX-License-Identifier: Apache-2.0

// libquorate as a driver: one asynchronous client, on a thread that runs its libuv loop.
package main

/*
#cgo pkg-config: libuv
#cgo LDFLAGS: -L${SRCDIR} -lquorate -Wl,-rpath,${SRCDIR}
#include <quorate.h>
#include <stdlib.h>
#include <uv.h>

void nativeWake(uv_async_t *);
void nativeDone(uintptr_t, struct quorate_result *);

static inline void finished(void *call, const struct quorate_result *result)
{
    nativeDone((uintptr_t)call, (struct quorate_result *)result);
}

static inline void start(struct quorate_client *client, _GoString_ name, void *value, size_t size, uintptr_t call)
{
    struct quorate_key key = {quorate_text("usertable"), {name.p, name.n}};
    struct quorate_done done = quorate_done(finished, (void *)call);

    if (value)
        quorate_put_start(client, key, quorate_bytes(value, size), NULL, done);
    else
        quorate_get_start(client, key, NULL, done);
}
*/
import "C"

import (
	"context"
	"errors"
	"log"
	"runtime/cgo"
	"strings"
	"unsafe"
)

type nativeCall struct {
	key   string
	value []byte
	done  chan error
}

var (
	nativeClient *C.struct_quorate_client
	nativeCalls  = make(chan *nativeCall, 4096)
)

//export nativeWake
func nativeWake(*C.uv_async_t) {
	for range len(nativeCalls) {
		call := <-nativeCalls
		C.start(nativeClient, call.key, unsafe.Pointer(unsafe.SliceData(call.value)), C.size_t(len(call.value)),
			C.uintptr_t(cgo.NewHandle(call)))
	}
}

//export nativeDone
func nativeDone(handle C.uintptr_t, result *C.struct_quorate_result) {
	call := cgo.Handle(handle).Value().(*nativeCall)
	cgo.Handle(handle).Delete()
	if result.err != 0 {
		call.done <- errors.New(C.GoString(result.message))
		return
	}
	if result.value_count == 1 {
		call.value = C.GoBytes(result.values.value.data, C.int(result.values.value.size))
	}
	call.done <- nil
}

// nativeDriver leaves routing, hedging, retries and the deadline to the library.
func nativeDriver(addresses []string) driver {
	loop, wake := C.uv_default_loop(), (*C.uv_async_t)(C.malloc(C.sizeof_uv_async_t))
	options := C.struct_quorate_client_options{timeout_ms: C.uint32_t(deadline.Milliseconds())}
	if C.uv_async_init(loop, wake, C.uv_async_cb(C.nativeWake)) != 0 ||
		C.quorate_attach(loop, C.CString(strings.Join(addresses, ",")), &options, &nativeClient) != 0 {
		log.Fatal("cannot create a client of libquorate")
	}
	go func() { C.uv_run(loop, C.UV_RUN_DEFAULT) }()
	return func(_ context.Context, key string, value []byte) ([]byte, error) {
		call := &nativeCall{key, value, make(chan error, 1)}
		nativeCalls <- call
		C.uv_async_send(wake)
		err := <-call.done
		return call.value, err
	}
}
