package unixsock

const hasAbstract = true
