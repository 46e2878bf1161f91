package revocation_test

import (
	"bytes"
	"context"
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/auth/revocation"
	"gregor/test/kit"
)

const (
	fetchLists = "ssl.revocation.fetch=crl"
	softFail   = "ssl.revocation.soft.fail=true"
)

func withPoints(urls ...string) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.CRLDistributionPoints = urls }
}

func TestPointsAreTriedInOrderAndOnlyWithHTTP(t *testing.T) {
	ca := newAuthority("ca")
	const ldap = "ldap:///CN=ca,CN=CDP,DC=example?certificateRevocationList"
	ann := ca.issue("ann", withPoints(ldap, "file:///ca.crl", otherURL, listURL))
	r := newRig(t, fetchLists)
	r.serve(listURL, asPEM(ca.list(revoking(ann))))
	r.expect(ann, revoked+listURL)
	r.expect(ca.issue("bob", withPoints(ldap)), unknown+"no distribution point with http")
	r.expect(ca.issue("cyd", withPoints(otherURL)), unknown+otherURL+": connection refused; ssl.revocation.soft.fail=true")
	r.expect(ca.issue("dan", withPoints(listURL, otherURL+"2")), good)
	r.expectRequests(2)
}

func TestAPointForSomeReasonsCoversOnlyThese(t *testing.T) {
	ca := newAuthority("ca")
	r := newRig(t, fetchLists)
	r.serve(listURL, ca.list())
	r.expect(ca.issue("ann", func(c *x509.Certificate) {
		points := critical(31, element(0x30, element(0x30, pointName(listURL), element(0x81, []byte{6, 0x40}))))
		c.ExtraExtensions = append(c.ExtraExtensions, points)
	}), unknown+"some reasons")
}

func TestNoAddressOfARevokedAuthorityIsFetched(t *testing.T) {
	root := newAuthority("root")
	middle := root.issue("middle", asAuthority)
	r := newRig(t, fetchLists)
	r.serve(listURL, root.list(revoking(middle)))
	r.expect(middle.issue("ann", withPoints(otherURL)), revoked)
	r.expectRequests(1)
}

func TestAFetchedListIsReplacedOnlyByANewerOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newAuthority("ca")
		ann, bob := ca.issue("ann"), ca.issue("bob")
		first := ca.list()
		r := newRig(t, fetchLists)
		r.expect(ann, unknown)
		r.serve(listURL, first)
		r.expect(ann, unknown)
		time.Sleep(10 * time.Second)
		r.expect(ann, good)
		r.expect(bob, good)
		r.expectRequests(2)

		time.Sleep(30 * time.Second)
		r.serve(listURL, ca.list(revoking(ann)))
		r.expect(ann, revoked)
		for _, bad := range [][]byte{first, []byte("<html>"), newAuthority("ca").list(issuedIn(time.Minute))} {
			r.serve(listURL, bad)
			time.Sleep(time.Minute)
			r.expect(ann, revoked)
			r.expect(bob, good)
		}
		r.expectLogged("cannot be fetched", 3)
		newRigWith(t, revocation.Options{Previous: r.Checker}, fetchLists).expect(ann, revoked)
		time.Sleep(25 * time.Hour)
		r.expect(bob, unknown+"has expired")
	})
}

func TestAListOfAnotherKindDoesNotMakeRoomForAnOlderOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newAuthority("ca")
		ann, older := ca.issue("ann"), ca.list(issuedIn(-time.Hour))
		partition, delta := ca.list(scoped(pointName(otherURL))), ca.list(withExtension(27, []byte{2, 1, 1}))
		r := newRig(t, fetchLists, softFail)
		for _, list := range [][]byte{ca.list(revoking(ann)), partition, older, delta, older} {
			r.serve(listURL, list)
			r.expect(ann, revoked)
			time.Sleep(time.Minute)
		}
		r.serve(listURL, ca.list())
		r.expect(ann, good)
	})
}

func TestASecondConnectionWaitsForTheNewList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newAuthority("ca")
		ann := ca.issue("ann")
		r := newRig(t, fetchLists)
		r.serve(listURL, ca.list())
		r.expect(ann, good)
		time.Sleep(time.Minute)
		r.handle(listURL, func(w http.ResponseWriter, _ *http.Request) {
			time.Sleep(100 * time.Millisecond)
			_, _ = w.Write(ca.list(revoking(ann)))
		})
		var checks sync.WaitGroup
		for range 2 {
			checks.Go(func() { r.expect(ann, revoked) })
		}
		checks.Wait()
	})
}

func TestAnUnchangedListIsNotSentAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newAuthority("ca")
		ann := ca.issue("ann")
		list, written := ca.list(), time.Now()
		var condition string
		r := newRig(t, fetchLists)
		r.handle(listURL, func(w http.ResponseWriter, req *http.Request) {
			condition = req.Header.Get("If-Modified-Since")
			w.Header().Set("Date", time.Now().UTC().Format(http.TimeFormat))
			http.ServeContent(w, req, "", written, bytes.NewReader(list))
		})
		r.expect(ann, good)
		// The list changes within the same second, so its Last-Modified time stays the same.
		list = ca.list(revoking(ann))
		for range 2 {
			time.Sleep(time.Minute)
			r.expect(ann, revoked)
		}
		if condition == "" {
			t.Error("the last request has no condition")
		}
		r.expectLogged("cannot be fetched", 0)
	})
}

func TestASlowServerDelaysOnlyThoseWhoNeedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newAuthority("ca")
		ann, release := ca.issue("ann"), make(chan struct{})
		r := newRig(t, fetchLists)
		r.serve(otherURL, ca.list())
		r.handle(listURL, func(w http.ResponseWriter, _ *http.Request) {
			<-release
			_, _ = w.Write(ca.list())
		})
		var checks sync.WaitGroup
		for range 10 {
			checks.Go(func() { r.expect(ann, good) })
		}
		synctest.Wait()
		r.expect(ca.issue("bob", withPoints(otherURL)), good)
		release <- struct{}{}
		checks.Wait()
		r.expectRequests(2)

		time.Sleep(time.Minute)
		checks.Go(func() { r.expect(ann, good) })
		synctest.Wait()
		r.expect(ann, good) // uses the cached revocation list during the download
		release <- struct{}{}
		checks.Wait()
		r.expectRequests(3)
	})
}

func TestACallerThatGivesUpGainsNothingAndHarmsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newAuthority("ca")
		ann := ca.issue("ann")
		r := newRig(t, fetchLists, softFail)
		r.handle(listURL, func(w http.ResponseWriter, req *http.Request) {
			select {
			case <-time.After(3 * time.Second):
				_, _ = w.Write(ca.list(revoking(ann)))
			case <-req.Context().Done():
			}
		})
		cancelled, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		began := time.Now()
		if _, err := r.Check(cancelled, peer(ann)); err == nil || time.Since(began) != time.Second {
			t.Errorf("a cancelled check has returned %v after %v, want an error after 1s", err, time.Since(began))
		}
		late, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := r.Check(late, peer(ann)); err == nil {
			t.Error("a check that has run out of time lets the peer in")
		}
		r.expect(ann, revoked)
		r.expectRequests(2)
	})
}

func TestSoftFailureIsLoggedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ann := newAuthority("ca").issue("ann")
		r := newRig(t, fetchLists, softFail)
		for range 3 {
			r.expect(ann, good)
			time.Sleep(40 * time.Second)
		}
		r.expectLogged("accepted although it cannot be checked", 2)
	})
}

func TestAFileCountsAfterThePoints(t *testing.T) {
	ca := newAuthority("ca")
	ann, bob := ca.issue("ann"), ca.issue("bob")
	r := newRig(t, fetchLists, at(tempFile(t, ca.list(revoking(bob)))))
	r.serve(listURL, ca.list(revoking(ann)))
	r.expect(ann, revoked)
	r.expect(bob, revoked)
	r.expect(ca.issue("cyd", withPoints(otherURL)), good)
}

func TestRealServersHaveLimits(t *testing.T) {
	ca := newAuthority("ca")
	handler := http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		switch req.URL.Path {
		case "/silent":
			<-req.Context().Done()
		case "/huge":
			w.Header().Set("Content-Length", "200000000")
		case "/endless":
			for err := error(nil); err == nil; {
				_, err = w.Write(make([]byte, 1<<16))
			}
		case "/moved":
			http.Redirect(w, req, "/ca.crl", http.StatusFound)
		case "/ca.crl":
			_, _ = w.Write(ca.list())
		default:
			http.NotFound(w, req)
		}
	})
	plain, secure := httptest.NewServer(handler), httptest.NewTLSServer(handler)
	defer plain.Close()
	defer secure.Close()
	const patient = "com.sun.security.crl.readtimeout=60"
	for _, c := range []struct{ url, setting, want string }{
		{plain.URL + "/moved", patient, good},
		{secure.URL + "/ca.crl", patient, good},
		{plain.URL + "/none", patient, "404 Not Found"},
		{plain.URL + "/huge", patient, "more than 128 MB"},
		{plain.URL + "/none", "ssl.ocsp.responder.url=" + plain.URL + "/endless", "more than 1 MB"},
		{plain.URL + "/silent", "com.sun.security.crl.readtimeout=1ms", "timeout"},
	} {
		options := revocation.Options{Trusted: []*x509.Certificate{secure.Certificate()}}
		checker := kit.MustGet(newChecker(io.Discard, options, fetchLists, "com.sun.security.crl.timeout=60",
			"com.sun.security.ocsp.timeout=60", c.setting))
		_, err := checker.Check(t.Context(), peer(ca.issue("ann", withPoints(c.url))))
		if got := verdict(err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.url, got, c.want)
		}
	}
}

func TestAWatchReportsARevocationButNoOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newAuthority("ca")
		ann := ca.issue("ann")
		r := newRig(t, fetchLists)
		current := func() *revocation.Checker { return r.Checker }
		reports := make(chan *revocation.RevokedError, 10)
		report := func(err *revocation.RevokedError) { reports <- err }
		expectReports := func(after time.Duration, want int) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			if len(reports) != want {
				t.Fatalf("there are %d reports, want %d", len(reports), want)
			}
		}
		defer revocation.Watch(current, peer(ann).Chains, report)()
		stop := revocation.Watch(current, peer(ann).Chains, report)
		expectReports(time.Minute, 0)
		stop()
		r.serve(listURL, ca.list())
		expectReports(time.Minute, 0)
		r.serve(listURL, ca.list(revoking(ann)))
		expectReports(5*time.Minute, 1)
		expectReports(time.Hour, 1)
	})
}
