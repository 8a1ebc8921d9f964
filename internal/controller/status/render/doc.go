// Package render renders state as the API's bodies and as the words of its answers.
// It is pure; every list and every single GET of an object goes through it, so
// that an object looks the same wherever it appears.
package render
