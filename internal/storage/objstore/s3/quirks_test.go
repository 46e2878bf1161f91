package s3

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"gregor/internal/storage/objstore"
	"gregor/test/kit"
)

func TestSwapsWorkWithEachFormOfIfMatch(t *testing.T) {
	for _, c := range []struct{ quoted, bare bool }{{quoted: true}, {bare: true}, {}} {
		withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
			m.intercept = func(w http.ResponseWriter, r *http.Request, _ int) bool {
				match := r.Header.Get("If-Match")
				isQuoted := strings.HasPrefix(match, `"`)
				switch {
				case match == "", isQuoted && c.quoted:
				case !isQuoted && c.bare:
					r.Header.Set("If-Match", `"`+match+`"`)
				default:
					return refuse(w, 412, "PreconditionFailed")
				}
				return false
			}
			began := time.Now()
			for i := range byte(3) {
				_, version, _ := s.Load(t.Context(), "k")
				kit.Must(t, s.Swap(t.Context(), "k", []byte{i}, version))
				if err := s.Swap(t.Context(), "k", []byte("late"), version); !errors.Is(err, objstore.ErrChanged) {
					t.Errorf("%+v: a swap of an old version gives %v", c, err)
				}
			}
			if atomic := time.Since(began) < settleTime; atomic != (c.quoted || c.bare) || atomic == objstore.LacksConditions(s) {
				t.Errorf("%+v: the swaps have used conditions: %v", c, atomic)
			}
		})
	}
}

func TestAListingTellsAMissingObjectFromAForbiddenOne(t *testing.T) {
	withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
		m.objects["key"] = []byte("v")
		m.intercept = func(w http.ResponseWriter, r *http.Request, _ int) bool {
			reads := r.Method == http.MethodGet && !r.URL.Query().Has("list-type") || r.Header.Get("If-Match") != ""
			return reads && refuse(w, 403, "AccessDenied")
		}
		_, _, err := s.Load(t.Context(), "key")
		wantError(t, err, true, "access is denied")
		if _, err := s.Get(t.Context(), "k", 0, 1); !errors.Is(err, objstore.ErrNotFound) {
			t.Errorf("a missing object gives %v", err)
		}
		kit.Must(t, s.Swap(t.Context(), "k", []byte("v"), ""))
	})
}

func TestOtherDocumentsAreNotTakenForAnEmptyListing(t *testing.T) {
	for body, text := range map[string]string{
		`<?xml version="1.0"?>  <Error><Code>InternalError</Code></Error>`: "InternalError",
		"<html>welcome</html>": "not a listing",
		"<":                    "Connection closed",
	} {
		withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
			m.intercept = func(w http.ResponseWriter, _ *http.Request, _ int) bool {
				fmt.Fprint(w, body)
				return true
			}
			_, err := objstore.Find(t.Context(), s, "k")
			wantError(t, err, false, text)
			_, err = s.AbortUploads(t.Context(), "", time.Now())
			wantError(t, err, false, text)
		})
	}
}

func TestArchivedObjectsAreRecognized(t *testing.T) {
	for class, want := range map[string]bool{"GLACIER": true, "DEEP_ARCHIVE": true, "GLACIER_IR": false, "STANDARD": false} {
		withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
			m.intercept = func(w http.ResponseWriter, r *http.Request, _ int) bool {
				if !r.URL.Query().Has("list-type") {
					return refuse(w, 403, "InvalidObjectState")
				}
				fmt.Fprintf(w, "<ListBucketResult><Contents><Key>k</Key><StorageClass>%s</StorageClass></Contents></ListBucketResult>",
					class)
				return true
			}
			object, err := objstore.Find(t.Context(), s, "k")
			kit.Must(t, err)
			_, err = s.Get(t.Context(), "k", 0, 1)
			if object.Archived != want || !errors.Is(err, objstore.ErrArchived) {
				t.Errorf("%s is listed as %+v, and a read gives %v", class, object, err)
			}
		})
	}
}

// This test names other hosts, but uses no network: every request goes to the in-memory mock.
func TestATemporaryRedirectIsFollowedOnlyToAnotherRegion(t *testing.T) {
	withMock(t, Options{}, func(t *testing.T, s *store, m *mock) {
		location := "http://localhost:1/bucket/k"
		m.intercept = func(w http.ResponseWriter, r *http.Request, _ int) bool {
			w.Header().Set("Location", location)
			return !strings.Contains(r.Header.Get("Authorization"), "/eu-north-1/") && refuse(w, 307, "TemporaryRedirect")
		}
		wantError(t, put(t.Context(), s, "k", nil), false, `redirects the request to "http://localhost:1"`)
		if m.count() != 1 {
			t.Errorf("got the requests %q, want one", m.requests)
		}
		location = "https://bucket.s3-eu-north-1.amazonaws.com/k"
		kit.Must(t, put(t.Context(), s, "k", nil))
	})
}
