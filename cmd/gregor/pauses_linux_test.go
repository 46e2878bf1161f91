package main

import (
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gregor/test/kit"
)

func TestBlockingCallDoesNotFreezeTheProcess(t *testing.T) {
	kit.SoakOnly(t)
	limitPauses()
	var pipe [2]int
	if err := syscall.Pipe(pipe[:]); err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(pipe[0])
	defer syscall.Close(pipe[1])
	var stats runtime.MemStats
	var longest time.Duration
	for round, began := 0, time.Now(); time.Since(began) < 40*time.Second; round++ {
		var isRunning atomic.Bool
		read := make(chan error)
		go func() {
			isRunning.Store(true)
			// Spin for a varying time, so that the stop-the-world pause hits the system call at a
			// different point in each round.
			for range round % 700 {
				isRunning.Load()
			}
			_, err := syscall.Read(pipe[0], []byte{0})
			read <- err
		}()
		stopped := time.Now()
		for !isRunning.Load() {
			continue
		}
		runtime.ReadMemStats(&stats) // it stops the world
		longest = max(longest, time.Since(stopped))
		if _, err := syscall.Write(pipe[1], []byte{0}); err != nil {
			t.Fatal(err)
		}
		if err := <-read; err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("the longest pause took %v", longest)
	if longest > 10*time.Second {
		t.Error("the process has stood still for more than 10 s")
	}
}
