package s3

import (
	"net/http"
	"testing"

	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/test/kit"
)

func TestShortLivedObjectsGetNoStorageClass(t *testing.T) {
	withMock(t, Options{StorageClass: "STANDARD_IA"}, func(t *testing.T, s *store, m *mock) {
		m.intercept = func(_ http.ResponseWriter, r *http.Request, _ int) bool {
			if class := r.Header.Get("X-Amz-Storage-Class"); class != "" {
				t.Errorf("%s %s has the class %s", r.Method, r.URL, class)
			}
			return false
		}
		kit.Must(t, put(objstore.ShortLived(t.Context()), s, "small", storetest.Content(1)))
		kit.Must(t, put(objstore.ShortLived(t.Context()), s, "large", storetest.Content(7*testPartBytes)))
	})
}
