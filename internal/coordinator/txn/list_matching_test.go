package txn

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestPatternOfListTransactionsHasLimits(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	long := make([]byte, 30_000)
	for i := range long {
		long[i] = "ab"[random.IntN(2)]
	}
	all := []kmsg.ListTransactionsResponseTransactionState{
		{TransactionalID: "app-1"}, {TransactionalID: "my-app-1"}, {TransactionalID: string(long)},
	}
	if got, ok := selectMatching(all, "app-.*"); !ok || len(got) != 1 || got[0].TransactionalID != "app-1" {
		t.Errorf("app-.* selects %d ids (%t), want only app-1", len(got), ok)
	}
	for _, text := range []string{"a)(b", strings.Repeat("(.*a?){900}", 2), "(.*a?){900}a.{30}"} {
		if _, ok := selectMatching(all, text); ok {
			t.Errorf("%s is not refused", text)
		}
	}
}
