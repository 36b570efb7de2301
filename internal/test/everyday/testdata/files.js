// Reads a file in one of the ways of Node's standard library: files.js WAY FILE.
const fs = require("fs");

const [way, name] = process.argv.slice(2);
const ways = {
  size: async () => `${(await fs.promises.stat(name)).size}`,
  read: () => fs.promises.readFile(name),
  copy: async () => {
    await fs.promises.copyFile(name, process.env.OUT);
    return fs.readFileSync(process.env.OUT);
  },
  end: async () => {
    const file = await fs.promises.open(name);
    const { buffer } = await file.read(Buffer.alloc(1000), 0, 1000, (await file.stat()).size - 1000);
    await file.close();
    return buffer;
  },
};
ways[way]().then((data) => process.stdout.write(data));
