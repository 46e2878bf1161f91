package kit

import (
	"sync"
	"testing"
	"testing/synctest"

	"gregor/internal/base/userfile"
)

// Silence makes this process a running server for which a file, or each file of a directory, has
// stopped answering. It must be called in a bubble of [testing/synctest].
func Silence(t *testing.T, path string) (answerAgain func()) {
	t.Cleanup(userfile.LimitWaits())
	answers := make(chan struct{})
	_, _ = userfile.Ask(path, func() (struct{}, error) { return <-answers, nil }) // times out
	answerAgain = sync.OnceFunc(func() {
		close(answers)
		synctest.Wait()
	})
	t.Cleanup(answerAgain)
	return answerAgain
}
