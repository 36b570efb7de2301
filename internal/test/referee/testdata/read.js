// Reads with KafkaJS. readers_test.go describes the requests and results.
'use strict'

const readline = require('readline')
const { Kafka, CompressionCodecs, CompressionTypes, logLevel } = require('kafkajs')
const lz4 = require('lz4js')
const snappy = require('snappyjs')
const zstd = require('fzstd')

// Java writes Snappy in blocks, after a header of 16 bytes.
function unsnappy (data) {
  if (data.toString('latin1', 0, 7) !== '\x82SNAPPY') {
    return snappy.uncompress(data)
  }
  const blocks = []
  for (let at = 16; at < data.length;) {
    const end = at + 4 + data.readUInt32BE(at)
    blocks.push(snappy.uncompress(data.subarray(at + 4, end)))
    at = end
  }
  return Buffer.concat(blocks)
}

// KafkaJS has only gzip. Without a size, lz4js allocates 4 MiB for each batch.
const codec = decompress => () => ({ decompress: async data => Buffer.from(decompress(data)) })
CompressionCodecs[CompressionTypes.Snappy] = codec(unsnappy)
CompressionCodecs[CompressionTypes.LZ4] = codec(data => lz4.decompress(data, 256 * data.length))
CompressionCodecs[CompressionTypes.ZSTD] = codec(zstd.decompress)

const text = data => data === null ? null : data.toString()

const record = message => ({
  offset: Number(message.offset),
  timestamp: Number(message.timestamp),
  key: text(message.key),
  value: text(message.value),
  headers: Object.entries(message.headers).map(([name, value]) => [name, text(value)])
})

// start returns the offset to seek to, or null if a search by time finds nothing.
async function start (admin, request, part) {
  const own = list => list.find(entry => entry.partition === part.partition)
  switch (request.from) {
    case 'offset':
      return String(part.offset)
    case 'group': {
      const [commits] = await admin.fetchOffsets({ groupId: request.group, topics: [part.topic] })
      return own(commits.partitions).offset
    }
    case 'time': {
      // For nothing, KafkaJS returns the end of the log.
      const found = own(await admin.fetchTopicOffsetsByTimestamp(part.topic, request.time)).offset
      return found === own(await admin.fetchTopicOffsets(part.topic)).high ? null : found
    }
  }
  return '-2'
}

// consume runs until all parts have their records, or the consumer is stuck.
function consume (consumer, request, parts) {
  const unfinished = new Set(parts.filter(part => part.start !== null))
  const deadline = Date.now() + 1000 * request.seconds
  let idleFetches = 0
  const eachBatch = async ({ batch }) => {
    const part = parts.find(part => part.topic === batch.topic && part.partition === batch.partition)
    if (unfinished.has(part)) {
      part.records.push(...batch.messages.map(record))
      if (part.records[part.records.length - 1].offset >= part.last) {
        unfinished.delete(part)
      }
    }
  }
  return new Promise((resolve, reject) => {
    consumer.on(consumer.events.CRASH, event => reject(event.payload.error))
    consumer.on(consumer.events.END_BATCH_PROCESS, () => { idleFetches = 0 })
    consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
      for (const [topic, all] of Object.entries(payload.memberAssignment)) {
        const partitions = all.filter(n => ![...unfinished].some(part => part.topic === topic && part.partition === n))
        consumer.pause([{ topic, partitions }])
      }
      unfinished.forEach(({ topic, partition, start }) => consumer.seek({ topic, partition, offset: start }))
    })
    consumer.on(consumer.events.FETCH_START, () => {
      idleFetches++
      const stuck = (idleFetches > 5 && !request.follows) || Date.now() > deadline
      if (stuck || unfinished.size === 0) {
        unfinished.forEach(part => { part.error = 'fetches again and again, without progress' })
        resolve()
      }
    })
    consumer.run({ autoCommit: false, eachBatch }).catch(reject)
  })
}

// KafkaJS reads only as a member, so each request gets a group of its own.
async function answer (request, groupId) {
  const kafka = new Kafka({ brokers: [request.address], logLevel: logLevel.NOTHING, connectionTimeout: 60000 })
  const admin = kafka.admin()
  const consumer = kafka.consumer({
    groupId,
    readUncommitted: request.isolation === 'read_uncommitted',
    maxBytesPerPartition: request.maxBytes,
    maxWaitTimeInMs: 20,
    sessionTimeout: 300000,
    retry: { initialRetryTime: 50, retries: 10, restartOnFailure: async () => false }
  })
  const parts = request.parts.map(part => ({ ...part, records: [] }))
  try {
    await admin.connect()
    for (const part of parts) {
      part.start = await start(admin, request, part)
      part.error = part.start === null ? 'no offset for that time' : ''
    }
    await consumer.connect()
    await consumer.subscribe({ topics: [...new Set(parts.map(part => part.topic))], fromBeginning: true })
    await consume(consumer, request, parts)
  } catch (error) {
    parts.forEach(part => { part.error = String(error) })
  }
  await admin.disconnect()
  await consumer.disconnect()
  return parts
}

async function main () {
  let requests = 0
  for await (const line of readline.createInterface({ input: process.stdin })) {
    requests++
    console.log(JSON.stringify(await answer(JSON.parse(line), `kafkajs-${requests}`)))
  }
}

main()
