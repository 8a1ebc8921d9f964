package model

import "time"

// WebSession is a login to the web UI. The browser's cookie holds the user's credentials, encrypted with Key, so
// deleting the session makes every copy of the cookie useless.
type WebSession struct {
	ID string
	// User is the name under which the API knows the user.
	User    string
	Key     []byte
	Expires time.Time
}

func (w *World) putWebSession(s *WebSession) { w.WebSessions.m.set(Key(s.ID), s) }

// PutWebSession stores a session.
func (tx *Tx) PutWebSession(s *WebSession) {
	tx.putWebSession(s)
	tx.record(kindWebSession, Key(s.ID), s)
}

// DeleteWebSession ends a session.
func (tx *Tx) DeleteWebSession(id string) {
	tx.WebSessions.m.delete(Key(id))
	tx.record(kindWebSession, Key(id), nil)
	tx.touched.Credentials = true
}
